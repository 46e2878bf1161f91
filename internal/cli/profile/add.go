package profile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"gregor/internal/base/words"
	"gregor/internal/cli/client"
	"gregor/internal/cli/profile/store"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	registry "gregor/internal/registry/client"
)

type addOptions struct {
	*tool.Flags
	bootstrap, config, property, registry, use, replace *tool.Flag
}

func buildAdd(f *tool.Flags) tool.Action {
	f.About = "Saves a profile in a file that only you can read. The first profile is used at once."
	f.Examples = []string{
		"gregor profile add local --bootstrap-server localhost:9092 --registry http://localhost:8081",
		"gregor profile add staging --command-config admin.properties --use",
	}
	f.TakesName(tool.ProfileName)
	o := &addOptions{Flags: f}
	o.bootstrap = f.String("bootstrap-server", "host:port,...", "The brokers. Without this option: bootstrap.servers of the settings.")
	o.config = f.String("command-config", "file", "A properties file with the client's settings and login. The profile gets a copy.")
	o.property = f.String("command-property", "key=value",
		"A single setting, as in the file of --command-config. It wins over that file. May be repeated.").Repeatable()
	o.registry = f.String("registry", "url,...", "The schema registry. Without this option: "+client.RegistryURLKey+" of the settings.")
	o.use = f.Switch("use", "Use this profile from now on.")
	o.replace = f.Switch("replace", "Replace the profile of that name, if there is one.")
	return o.run
}

// AddCommand returns the command line that saves and uses a profile with the settings of a client's
// file. The file must have bootstrap.servers.
func AddCommand(name, file string, registryURLs []string) string {
	args := []string{"profile", "add", name, "--use", "--command-config", tool.FromHere(file)}
	if len(registryURLs) > 0 {
		args = append(args, "--registry", strings.Join(registryURLs, ","))
	}
	return tool.ProgramPath() + " " + words.Command(args...)
}

func (o *addOptions) run(ctx context.Context, io tool.IO) error {
	name, err := nameIn(o.Flags)
	if err != nil {
		return err
	}
	if !regexp.MustCompile(`^[\pL\pN][\pL\pN._-]{0,63}$`).MatchString(name) {
		return fmt.Errorf("%q cannot be the name of a profile. Use up to 64 letters, digits, '.', '_' and '-', "+
			"and begin with a letter or a digit.", tool.HideSecret(name))
	}
	p, err := o.profile()
	if err != nil {
		return err
	}
	dropIdentity(io, p.Settings)
	return update(ctx, io, func(file *store.File) (string, error) {
		old, exists := file.Profiles[name]
		isSame := old.Bootstrap == p.Bootstrap && old.Registry == p.Registry && maps.Equal(old.Settings, p.Settings)
		if exists && !isSame && !o.replace.Seen() {
			return "", fmt.Errorf("The profile %s exists already, for %s. Choose another name, or add --replace.", name, old.Bootstrap)
		}
		if o.use.Seen() || len(file.Profiles) == 0 {
			file.Current = name
		}
		file.Profiles[name] = p
		saved := fmt.Sprintf("Saved the profile %s (%s) in %s.\n", name, p.Bootstrap, store.Path(io.Getenv))
		if file.Current == name {
			return saved + "Commands that name no cluster now use it.", nil
		}
		return saved + "To use it: gregor profile use " + words.Command(name), nil
	})
}

// dropIdentity removes the ids that an application's file may have. With them, a console consumer
// would commit the application's offsets, and a producer would fence the application.
func dropIdentity(io tool.IO, settings map[string]string) {
	for _, key := range []string{"group.id", "group.instance.id", "transactional.id"} {
		if _, isSet := settings[key]; isSet {
			delete(settings, key)
			fmt.Fprintf(io.Err, "WARN %s is not saved, because every command would then act as that application.\n", key)
		}
	}
}

// profile makes the profile that the options describe, and checks it without connecting.
func (o *addOptions) profile() (p store.Profile, err error) {
	for _, flag := range []*tool.Flag{o.bootstrap, o.config, o.registry} {
		if flag.Seen() && flag.Value() == "" {
			return p, tool.Usagef("--%s is empty, so nothing was done", flag.Name())
		}
	}
	p.Settings, err = o.settings()
	if err != nil {
		return p, err
	}
	resolved, err := client.ResolveProviders(p.Settings)
	if err != nil {
		return p, err
	}
	// The addresses are fixed now, so that no config provider can lead the login elsewhere later.
	seeds, err := client.ParseBootstrap(cmp.Or(o.bootstrap.Value(), resolved[client.BootstrapKey]))
	if err != nil {
		return p, err
	}
	p.Bootstrap = strings.Join(seeds, ",")
	p.Registry = cmp.Or(o.registry.Value(), resolved[client.RegistryURLKey])
	delete(p.Settings, client.BootstrapKey)
	delete(p.Settings, client.RegistryURLKey)
	if p.Registry != "" {
		_, err = registry.New(registry.Options{URLs: strings.Split(p.Registry, ",")})
	}
	return p, err
}

func (o *addOptions) settings() (map[string]string, error) {
	here, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	settings := map[string]string{}
	if o.config.Seen() {
		settings, err = tool.LoadProperties(o.config.Value())
		if err != nil {
			return nil, err
		}
	}
	if err := config.Override(settings, o.property.Values()); err != nil {
		return nil, errors.New(strings.Replace(err.Error(), "--override", "--command-property", 1))
	}
	dirOfFile, err := filepath.Abs(filepath.Dir(o.config.Value()))
	return searchPath{here, dirOfFile}.anchor(settings), err
}
