package profile

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"text/tabwriter"

	"gregor/internal/auth/sasl"
	"gregor/internal/cli/client"
	"gregor/internal/cli/profile/store"
	"gregor/internal/cli/tool"
)

// listed is what may be shown of a profile.
type listed struct {
	Name      string `json:"name"`
	IsCurrent bool   `json:"current"`
	Bootstrap string `json:"bootstrapServer"`
	Registry  string `json:"registry"`
	Protocol  string `json:"securityProtocol"`
	User      string `json:"user"`
}

func buildList(f *tool.Flags) tool.Action {
	f.Examples = []string{"gregor profile list"}
	f.Output().Help = "How to print the list."
	return func(_ context.Context, io tool.IO) error {
		file, err := store.Read(store.Path(io.Getenv))
		if err != nil {
			return err
		}
		file.WarnIfOpen(io.Err)
		warnOfVariable(io)
		rows := []listed{}
		for _, name := range file.Names() {
			p := file.Profiles[name]
			rows = append(rows, listed{
				Name: name, IsCurrent: name == file.Current, Bootstrap: p.Bootstrap, Registry: client.WithoutLogin(p.Registry),
				Protocol: cmp.Or(strings.TrimSpace(p.Settings["security.protocol"]), "PLAINTEXT"), User: userOf(p),
			})
		}
		if f.JSON() {
			return tool.PrintJSON(io.Out, rows)
		}
		return printTable(io, rows)
	}
}

func userOf(p store.Profile) string {
	module, err := sasl.ParseJAAS(p.Settings["sasl.jaas.config"])
	if err != nil {
		return ""
	}
	return cmp.Or(module.Options["username"], module.Options["principal"])
}

func printTable(io tool.IO, rows []listed) error {
	if len(rows) == 0 {
		_, err := fmt.Fprintln(io.Out, "There are no profiles. Create one with gregor profile add.")
		return err
	}
	table := tabwriter.NewWriter(io.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\tNAME\tBROKERS\tREGISTRY\tPROTOCOL\tUSER")
	for _, r := range rows {
		if r.IsCurrent {
			fmt.Fprint(table, "*")
		}
		for _, cell := range []string{r.Name, r.Bootstrap, r.Registry, r.Protocol, r.User} {
			fmt.Fprint(table, "\t", tool.Cell(cmp.Or(cell, "-")))
		}
		fmt.Fprintln(table)
	}
	return table.Flush()
}
