package protobuf

import (
	_ "embed"
	"fmt"
	"strings"
	"sync"
)

//go:embed builtin.txt
var builtinText string

// builtinSymbols returns the symbols of the standard imports in builtin.txt. They are parsed on
// first use, and are immutable.
var builtinSymbols = sync.OnceValue(parseBuiltin)

func parseBuiltin() *symbols {
	var files []*file
	for _, section := range strings.Split(builtinText, "\n== ")[1:] {
		path, text, _ := strings.Cut(section, "\n")
		f, err := parseText(text, nil)
		if err != nil {
			panic(fmt.Sprintf("builtin.txt: %s: %v", path, err))
		}
		f.path = path
		f.isBuiltin = true
		files = append(files, f)
	}
	return link(files, nil).symbols
}

// googleMessage returns a built-in message of the package google.protobuf.
func googleMessage(name string) *message { return builtinSymbols().types[googlePrefix+name].message }

const googlePrefix = ".google.protobuf."
