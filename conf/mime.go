package conf

import (
	"maps"
	"strings"
)

// builtinMIME is KAAZING Gateway's table (§8), and what a page of today needs.
var builtinMIME = map[string]string{
	"html": "text/html", "htm": "text/html", "aspx": "text/html",
	"js": "text/javascript", "mjs": "text/javascript",
	"css": "text/css",
	"png": "image/png", "gif": "image/gif",
	"jpg": "image/jpeg", "jpeg": "image/jpeg",
	"svg":      "image/svg+xml",
	"swf":      "application/x-shockwave-flash",
	"xap":      "application/x-silverlight-app",
	"htc":      "text/x-component",
	"jar":      "application/java-archive",
	"jnlp":     "application/x-java-jnlp-file",
	"apk":      "application/vnd.android.package-archive",
	"manifest": "text/cache-manifest", "appcache": "text/cache-manifest",
	"vtt":   "text/vtt",
	"txt":   "text/plain",
	"json":  "application/json",
	"wasm":  "application/wasm",
	"woff2": "font/woff2", "woff": "font/woff", "ttf": "font/ttf", "otf": "font/otf", "eot": "application/vnd.ms-fontobject",

	"cjs": "text/javascript", "map": "application/json", "jsonld": "application/ld+json", "webmanifest": "application/manifest+json",
	"xhtml": "application/xhtml+xml", "xml": "application/xml", "xsl": "application/xml", "rss": "application/rss+xml", "atom": "application/atom+xml",
	"csv": "text/csv", "md": "text/markdown", "ics": "text/calendar", "yaml": "application/yaml", "yml": "application/yaml",

	"webp": "image/webp", "avif": "image/avif", "apng": "image/apng", "jxl": "image/jxl", "heic": "image/heic",
	"ico": "image/x-icon", "bmp": "image/bmp", "tif": "image/tiff", "tiff": "image/tiff",
	"gltf": "model/gltf+json", "glb": "model/gltf-binary",

	"mp4": "video/mp4", "m4v": "video/mp4", "webm": "video/webm", "ogv": "video/ogg", "mov": "video/quicktime", "mpeg": "video/mpeg", "mpg": "video/mpeg",
	"m3u8": "application/vnd.apple.mpegurl", "ts": "video/mp2t", "mpd": "application/dash+xml", "m4s": "video/iso.segment",
	"mp3": "audio/mpeg", "m4a": "audio/mp4", "aac": "audio/aac", "ogg": "audio/ogg", "oga": "audio/ogg", "opus": "audio/ogg", "wav": "audio/wav", "flac": "audio/flac",

	"pdf": "application/pdf", "epub": "application/epub+zip", "zip": "application/zip", "gz": "application/gzip", "tar": "application/x-tar",
	"docx": "application/vnd.openxmlformats-officedocument.wordprocessingml.document",
	"xlsx": "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
	"pptx": "application/vnd.openxmlformats-officedocument.presentationml.presentation",
}

// resolveMIME layers built-in, service-defaults and service mappings.
func (l *loader) resolveMIME(n *node, s *Service) {
	s.MIME = maps.Clone(builtinMIME)
	for _, holder := range []*node{l.defaults, n} {
		for _, m := range holder.all("mime-mapping") {
			ext, ok1 := m.value("extension")
			typ, ok2 := m.value("mime-type")
			if ok1 && ok2 {
				s.MIME[strings.TrimPrefix(strings.ToLower(ext), ".")] = typ
			}
		}
	}
}
