package view

import (
	"bytes"
	"embed"
	"html/template"
	"net/http"
)

//go:embed *.html static
var files embed.FS

// Renderer makes HTML. It may be used by many goroutines.
type Renderer struct{ templates *template.Template }

// NewRenderer reads the templates.
func NewRenderer() *Renderer {
	return &Renderer{template.Must(template.New("").Funcs(template.FuncMap{"line": Line}).ParseFS(files, "*.html"))}
}

// Page is a whole document.
func (r *Renderer) Page(p *Page) []byte { return r.render("page.html", p) }

// Section is what is inside the element of a section.
func (r *Renderer) Section(s Section) string { return string(r.render("section", s)) }

func (r *Renderer) render(name string, data any) []byte {
	var b bytes.Buffer
	if err := r.templates.ExecuteTemplate(&b, name, data); err != nil {
		panic(err) // the template does not fit its types
	}
	return b.Bytes()
}

// ServeStatic answers a request whose pattern has {file}.
func ServeStatic(w http.ResponseWriter, r *http.Request) {
	http.ServeFileFS(w, r, files, "static/"+r.PathValue("file"))
}
