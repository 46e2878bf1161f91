package view

import (
	"embed"
	"net/http"
)

//go:embed static
var files embed.FS

// ServeStatic serves the embedded file named by the {file} wildcard of the route.
func ServeStatic(w http.ResponseWriter, r *http.Request) {
	http.ServeFileFS(w, r, files, "static/"+r.PathValue("file"))
}
