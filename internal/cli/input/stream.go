package input

import (
	"io"

	"gregor/internal/base/charset"
)

// AsUTF8 is [charset.NewReader].
func AsUTF8(in io.Reader) io.Reader { return charset.NewReader(in) }
