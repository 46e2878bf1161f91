package node

import (
	"gregor/internal/config"
	"gregor/internal/web"
)

func (n *Node) newConsole(v *config.Values) (web.Console, error) {
	_, _ = v.String("web.console"), v.String("web.console.listener.name")
	return nil, nil
}
