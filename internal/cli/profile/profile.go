// Package profile implements `gregor profile`, which manages the user's named clusters. Package
// store keeps them, and package client decides when a command uses one.
package profile

import (
	"context"
	"fmt"

	"gregor/internal/cli/client"
	"gregor/internal/cli/profile/store"
	"gregor/internal/cli/tool"
)

// Command returns the command `gregor profile`.
func Command() tool.Command {
	return tool.Family("profile", "Save the address, the login and the registry of a cluster under a name.", func() []tool.Command {
		return []tool.Command{
			{Name: "profile add", Summary: "Save a profile", Build: buildAdd},
			{Name: "profile use", Summary: "Choose the profile of the commands that name no cluster", Build: buildUse},
			{Name: "profile list", Summary: "List the profiles, without their secrets", Build: buildList, NoArgs: true},
			{Name: "profile remove", Summary: "Delete a profile", Build: buildRemove},
		}
	})
}

func buildUse(f *tool.Flags) tool.Action {
	f.Examples = []string{"gregor profile use staging", "gregor profile use --none"}
	f.TakesName(tool.ProfileName)
	none := f.Switch("none", "Use no profile unless a command has --profile.")
	return func(ctx context.Context, io tool.IO) error {
		if none.Seen() && len(f.Rest) > 0 {
			return tool.Usagef("Give either the name of a profile or --none.")
		}
		return update(ctx, io, func(file *store.File) (string, error) {
			if none.Seen() {
				file.Current = ""
				return noneInUse, nil
			}
			name, err := nameIn(f)
			if err != nil {
				return "", err
			}
			p, err := file.Get(name)
			file.Current = name
			return fmt.Sprintf("Commands now use the profile %s (%s).", name, p.Bootstrap), err
		})
	}
}

const noneInUse = "No profile is in use now."

func buildRemove(f *tool.Flags) tool.Action {
	f.Examples = []string{"gregor profile remove staging"}
	f.TakesName(tool.ProfileName)
	return func(ctx context.Context, io tool.IO) error {
		name, err := nameIn(f)
		if err != nil {
			return err
		}
		return update(ctx, io, func(file *store.File) (string, error) {
			if _, err := file.Get(name); err != nil {
				return "", err
			}
			delete(file.Profiles, name)
			result := "Removed the profile " + name + "."
			if file.Current == name {
				file.Current = ""
				result += " " + noneInUse
			}
			return result, nil
		})
	}
}

func nameIn(f *tool.Flags) (string, error) {
	if len(f.Rest) != 1 {
		return "", tool.Usagef("Give the name of one profile, as in: %s", f.Examples[0])
	}
	return f.Rest[0], nil
}

// update changes the user's profiles, and prints the result of the change once it is stored.
func update(ctx context.Context, io tool.IO, change func(*store.File) (result string, err error)) error {
	var result string
	err := store.Update(ctx, store.Path(io.Getenv), func(file *store.File) (err error) {
		result, err = change(file)
		return err
	})
	if err != nil {
		return err
	}
	fmt.Fprintln(io.Out, result)
	warnOfVariable(io)
	return nil
}

func warnOfVariable(io tool.IO) {
	if address := io.Getenv(client.BootstrapVariable); address != "" {
		fmt.Fprintf(io.Err, "WARN %s is set, so commands without --profile go to %s.\n", client.BootstrapVariable, address)
	}
}
