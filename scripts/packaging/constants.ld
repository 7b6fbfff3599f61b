# SPDX-License-Identifier: Apache-2.0
#
# Keeps the constants of a program read-only; scripts/build.bash gives this to the linker.
#
# Swift marks a few sections named .rodata as writable. Merged with the others, they would make 2 MB
# of constants writable, and a node releases only read-only pages (StartPages).
SECTIONS {
    .data.swift : { INPUT_SECTION_FLAGS(SHF_WRITE) *(.rodata .rodata.*) }
} INSERT AFTER .data;
