package view

import (
	"embed"
	"net/http"
)

//go:embed static
var files embed.FS

// ServeStatic answers a request whose pattern has {file}.
func ServeStatic(w http.ResponseWriter, r *http.Request) {
	http.ServeFileFS(w, r, files, "static/"+r.PathValue("file"))
}
