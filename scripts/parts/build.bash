# SPDX-License-Identifier: Apache-2.0
#
# The two ways in which scripts build; sourced by them, in the root of the project.

# For what is shown and tested: not optimised, with every assertion, and without information for
# debuggers. It is SwiftPM's configuration `release` all the same, for two reasons:
#
# - The compiler reads each module once, all files together. That takes less than half the CPU time
#   of a plain `swift build`.
# - DEBUG is not defined. With it, ArgumentParser validates all commands at each start of a program,
#   which is three quarters of that start. `DeclarationTests` do it once instead.
unoptimised=(--configuration release -Xswiftc -Onone -Xswiftc -enable-testing
    -Xswiftc -no-emit-module-separately-wmo)
# The folder is not that of `swift build`: SwiftPM builds everything anew when options differ.
quick=("${unoptimised[@]}" --scratch-path .build-quick -debug-info-format none)

# Huge pages for the compiler's heap save about 5 % of its CPU time.
swift_build() { GLIBC_TUNABLES=glibc.malloc.hugetlb=1 swift build "$@"; }

# build_with OPTION...: swift build, without the remark for each module that it is read whole.
build_with() {
    swift_build "$@" | sed --unbuffered '/^remark: Incremental compilation has been disabled/d'
}

# quick_build OPTION...: leaves the programs in .build-quick/debug, as the pages say.
quick_build() {
    build_with "${quick[@]}" "$@" &&
        ln --symbolic --force --no-dereference release .build-quick/debug
}

# refuse_warnings FOLDER: fails if that build had a warning about a file of the project.
#
# This reads the diagnostics that the compiler has saved for each module. With -warnings-as-errors,
# the tests would build again all that scripts/demo has built without it.
refuse_warnings() {
    local warned
    if [[ -z $(find -H "$1" -name '*.dia' -print -quit) ]]; then
        echo "$1 has no diagnostics of the compiler, so its warnings are not known" >&2
        return 1
    fi
    # grep fails if it finds nothing. ScriptTests plant a warning, in case the format changes.
    warned=$(find -H "$1" -name '*.dia' -exec grep --text --only-matching --no-filename \
        --extended-regexp '/(Sources|Tests|scripts)/[[:alnum:]/+_-]+\.swift' {} + | sort --unique |
        while read -r file; do [[ ! -e .$file ]] || echo "  ${file#/}"; done) || true
    [[ -n $warned ]] || return 0
    printf 'the compiler has warned about these files; touch one to see why:\n%s\n' "$warned" >&2
    return 1
}

# For what is shipped and measured: optimised, with Swift's runtime in the program.
release_folder=$(realpath --canonicalize-missing "${PINGD_SCRATCH:-.build-package}")
release=(--configuration release --static-swift-stdlib --scratch-path "$release_folder"
    # Information for debuggers takes time, and the packages are stripped of it.
    -debug-info-format none
    # Every other build checks at run time that accesses to a property do not overlap. Here that
    # would take a twelfth of the instructions of a relayed request.
    -Xswiftc -enforce-exclusivity=unchecked
    # The programs do not contain the folders in which they were built.
    -Xcc "-ffile-prefix-map=$release_folder=build" -Xcc "-ffile-prefix-map=$PWD=."
    -Xswiftc -file-prefix-map -Xswiftc "$PWD=."
    # The loader's tables are read-only after the start. No symbols are exported, which saves 2 MB.
    -Xswiftc -use-ld=lld
    -Xlinker -z -Xlinker relro -Xlinker -z -Xlinker now -Xlinker --no-export-dynamic
    -Xlinker --build-id=none)
release_build() { swift_build "${release[@]}" "$@"; }

# release_program PRODUCT: builds it, and prints its path.
release_program() { release_build --product "$1" >&2 && echo "$release_folder/release/$1"; }
