package kit

import (
	"go/ast"
	"go/token"
	"strconv"
)

// LiteralText returns the value of a string literal in Go source, or of a sum of literals. The
// placeholder stands for any other node.
func LiteralText(node ast.Node, placeholder string) string {
	switch node := node.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(node.Value); err == nil {
			return text
		}
	case *ast.BinaryExpr:
		if node.Op == token.ADD {
			return LiteralText(node.X, placeholder) + LiteralText(node.Y, placeholder)
		}
	}
	return placeholder
}
