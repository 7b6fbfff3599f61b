// SPDX-License-Identifier: Apache-2.0

/// The `Content-Type` of a file, by the suffix of its name.
///
/// The table is the program's own, so that all hosts agree, also those without /etc/mime.types.
enum MediaType {
    static let html: String = "text/html; charset=utf-8"
    private static let unknown: String = "application/octet-stream"
    private static let officeOpenXML: String = "application/vnd.openxmlformats-officedocument."
    private static let openDocument: String = "application/vnd.oasis.opendocument."

    private static let suffixes: KeyValuePairs<String, String> = [
        "text/html": "html htm shtml", "text/css": "css", "text/javascript": "js mjs cjs",
        "text/plain": "txt", "text/markdown": "md", "text/csv": "csv", "text/calendar": "ics",
        "text/vtt": "vtt",
        "application/json": "json map", "application/ld+json": "jsonld",
        "application/manifest+json": "webmanifest", "application/xml": "xml xsl",
        "application/xhtml+xml": "xhtml", "application/atom+xml": "atom",
        "application/rss+xml": "rss", "application/yaml": "yaml yml", "application/wasm": "wasm",
        "application/pdf": "pdf", "application/epub+zip": "epub", "application/zip": "zip",
        "application/gzip": "gz tgz", "application/x-tar": "tar",
        "application/vnd.android.package-archive": "apk",
        "application/vnd.apple.mpegurl": "m3u8", "application/dash+xml": "mpd",
        "image/png": "png", "image/apng": "apng", "image/jpeg": "jpg jpeg", "image/gif": "gif",
        "image/webp": "webp", "image/avif": "avif", "image/jxl": "jxl", "image/svg+xml": "svg svgz",
        "image/x-icon": "ico", "image/bmp": "bmp", "image/tiff": "tif tiff",
        "font/woff2": "woff2", "font/woff": "woff", "font/ttf": "ttf", "font/otf": "otf",
        "audio/mpeg": "mp3", "audio/mp4": "m4a", "audio/aac": "aac", "audio/ogg": "ogg oga opus",
        "audio/flac": "flac", "audio/wav": "wav",
        "video/mp4": "mp4 m4v m4s", "video/webm": "webm", "video/ogg": "ogv",
        "video/quicktime": "mov", "video/x-matroska": "mkv", "video/mp2t": "ts",
        "video/mpeg": "mpeg mpg", "video/3gpp": "3gpp 3gp", "video/x-flv": "flv",
        "video/x-mng": "mng", "video/x-ms-asf": "asx asf", "video/x-ms-wmv": "wmv",
        "video/x-msvideo": "avi", "audio/midi": "mid midi kar", "audio/x-realaudio": "ra",
        "application/xspf+xml": "xspf", "image/x-jng": "jng", "image/vnd.wap.wbmp": "wbmp",
        "application/vnd.ms-fontobject": "eot",

        "application/msword": "doc", "application/vnd.ms-excel": "xls",
        "application/vnd.ms-powerpoint": "ppt", "application/rtf": "rtf",
        "application/postscript": "ps eps ai", "text/mathml": "mml",
        officeOpenXML + "wordprocessingml.document": "docx",
        officeOpenXML + "spreadsheetml.sheet": "xlsx",
        officeOpenXML + "presentationml.presentation": "pptx",
        openDocument + "text": "odt", openDocument + "spreadsheet": "ods",
        openDocument + "presentation": "odp", openDocument + "graphics": "odg",
        "application/vnd.google-earth.kml+xml": "kml", "application/vnd.google-earth.kmz": "kmz",

        "application/x-7z-compressed": "7z", "application/x-rar-compressed": "rar",
        "application/x-redhat-package-manager": "rpm", "application/x-xpinstall": "xpi",
        "application/java-archive": "jar war ear", "application/x-java-archive-diff": "jardiff",
        "application/x-java-jnlp-file": "jnlp", "application/x-makeself": "run",
        "application/x-x509-ca-cert": "der pem crt", "application/x-perl": "pl pm",
        "application/x-tcl": "tcl tk", "application/x-shockwave-flash": "swf",
        "application/mac-binhex40": "hqx", "application/x-stuffit": "sit",
        "application/x-sea": "sea", "application/x-cocoa": "cco", "application/x-pilot": "prc pdb",
        "text/x-component": "htc", "text/vnd.sun.j2me.app-descriptor": "jad",
        "text/vnd.wap.wml": "wml", "application/vnd.wap.wmlc": "wmlc",
    ]

    private static let types: [UInt64: String] = suffixes.reduce(into: [:]) { types, entry in
        for suffix in entry.value.utf8.split(separator: UInt8(ascii: " ")) {
            types[key(ArraySlice(suffix))] =
                entry.key + (entry.key.hasPrefix("text/") ? "; charset=utf-8" : "")
        }
    }

    static func of(_ path: FolderPath) -> String {
        path.suffix.flatMap { types[key($0)] } ?? unknown
    }

    /// A number for the suffix in lower case, so that a request makes no text of it.
    private static func key(_ suffix: ArraySlice<UInt8>) -> UInt64 {
        suffix.reduce(0) { $0 &* 257 &+ UInt64(0x41...0x5A ~= $1 ? $1 | 0x20 : $1) }
    }
}
