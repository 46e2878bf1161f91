package tocontrollers

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"net"
	"reflect"
	"slices"
	"strings"

	"gregor/internal/auth/loginconfig"
	"gregor/internal/auth/sasl"
	"gregor/internal/base/properties"
	"gregor/internal/base/words"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/network/listeners"
)

// checkNewSettings checks that a new properties file has valid settings, listeners and login
// sections, and that the controller's port is free.
func (s *survey) checkNewSettings(n *node, text string) error {
	written, err := properties.Parse([]byte(text))
	if err != nil {
		return err
	}
	v, err := parseSettings(written, s.o.Java)
	if err != nil {
		return err
	}
	if err := n.checkDynamicSettings(s.metadata.Image); err != nil {
		return err
	}
	if err := checkLoginSections(n.settings, v); err != nil {
		return err
	}
	set, err := listeners.New(listeners.Options{
		Live: config.NewLive(v), Disk: s.o.FS, Dial: s.o.Dial, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return err
	}
	for _, l := range set.Configured.Controller {
		port, err := net.Listen("tcp", l.Addr())
		if err != nil {
			return fmt.Errorf(
				"its controller cannot listen: %w; free that port, or choose another with --voters ID@HOST:PORT,... before the move begins",
				err)
		}
		_ = port.Close()
	}
	return nil
}

// checkDynamicListeners returns an error if any broker has dynamically configured listeners. They
// would override the properties file, to which the migration adds the controller listener. It
// checks all brokers now, not only the local ones. Later the migration makes the metadata in
// ZooKeeper read-only, and the setting could no longer be removed.
func checkDynamicListeners(image *metadata.Image) error {
	for b := range image.Brokers() {
		for _, key := range []string{"listeners", protocolMapKey} {
			if _, isSet := dynamicSettings(image, b.ID)[key]; isSet {
				return fmt.Errorf(
					"kafka-configs has set %s for broker %d, which would hide the controllers' listener; write that into its file, restart it, and remove the setting with --delete-config",
					key, b.ID)
			}
		}
	}
	return nil
}

func dynamicSettings(image *metadata.Image, id int32) map[string]string {
	dynamic := map[string]string{}
	maps.Copy(dynamic, image.Config(metadata.BrokerConfig, ""))
	maps.Copy(dynamic, image.Config(metadata.BrokerConfig, fmt.Sprint(id)))
	return dynamic
}

// checkDynamicSettings returns an error if the new controller listener would get outdated settings.
// The migration copies them from a broker listener in the properties file. If dynamic configs
// override the file's values, the copy could trust more clients than the broker listener does.
func (n *node) checkDynamicSettings(image *metadata.Image) error {
	dynamic := dynamicSettings(image, n.id)
	prefix, static := config.ListenerPrefix(n.settings.ControllerListener().Name), n.settings.Static()
	var differing []string
	for _, key := range slices.Sorted(maps.Keys(dynamic)) {
		general, isOfListener := strings.CutPrefix(key, prefix)
		from := key
		if _, inFile := static[key]; !inFile {
			from = general
		}
		value := strings.TrimSpace(dynamic[key])
		if isOfListener && value != strings.TrimSpace(static[from]) && value != strings.TrimSpace(n.written[from]) {
			differing = append(differing, key)
		}
	}
	if len(differing) > 0 {
		return fmt.Errorf(
			"kafka-configs has set %s, but the controllers' listener gets the values of the file; write the current ones there",
			words.Some(differing, 8))
	}
	return nil
}

// checkLoginSections checks that the JAAS file gives the new controller listener the same users as
// the listener that the nodes have used so far. Without its own section, the new listener would use
// the KafkaServer section, which might let ordinary clients log in.
func checkLoginSections(before, after *config.Values) error {
	if !listeners.UsesSASL(before.ControllerListener()) {
		return nil
	}
	sectionOf := func(v *config.Values) string {
		return strings.ToLower(v.ControllerListener().Name) + "." + sasl.ServerSection
	}
	// Ignore a missing JAAS file or section, because the listener may use sasl.jaas.config instead.
	old, where, _ := loginconfig.Section(before.Static(), sectionOf(before), sasl.ServerSection)
	now, _, _ := loginconfig.Section(after.Static(), sectionOf(after), sasl.ServerSection)
	if len(old) == 0 || reflect.DeepEqual(old, now) {
		return nil
	}
	return fmt.Errorf("%s has the logins between the nodes; add a copy of that section with the name %s", where, sectionOf(after))
}

// checkOldSettings checks that the node can roll back from controllers to ZooKeeper with its old
// properties file. That file must not lack security settings or disks that the operator has added
// since the migration. image is the node's newest metadata.
func (n *node) checkOldSettings(image *metadata.Image) error {
	edited, err := config.ReadProperties(n.newFile)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf(
			"there is no %s to compare with %s; copy the file with which node %d runs to that name, or name its directory with --output-dir",
			n.newFile, n.file, n.id)
	}
	if err != nil {
		return err
	}
	if keys := differences(n.written, edited); len(keys) > 0 {
		return fmt.Errorf("%s and %s differ in %s; make them equal there, so that the rollback drops nothing by mistake",
			n.file, n.newFile, words.Some(keys, 20))
	}
	if dynamicSettings(image, n.id)["listeners"] == "" {
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(edited)) {
		if strings.HasPrefix(key, "listener.name.") && strings.TrimSpace(edited[key]) != strings.TrimSpace(n.written[key]) {
			return fmt.Errorf(
				"kafka-configs has set the listeners of broker %d, so the controllers' port would stay open, but without %s; copy the settings of that listener to %s",
				n.id, key, n.file)
		}
	}
	return nil
}

// differences compares a broker's properties before and after the migration from ZooKeeper to
// controllers. It returns the keys that differ, except for the changes that the migration requires.
func differences(old, edited map[string]string) (keys []string) {
	controllers := strings.Split(strings.ToUpper(strings.ReplaceAll(edited["controller.listener.names"], " ", "")), ",")
	all := maps.Clone(old)
	maps.Copy(all, edited)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		before, after := strings.TrimSpace(old[key]), strings.TrimSpace(edited[key])
		isSame := before == after
		switch {
		case isOnlyForZooKeeper(key) || isOnlyForControllers(key, controllers):
			continue
		case key == authorizerKey:
			isSame = (before == "") == (after == "")
		case key == "listeners" || key == "advertised.listeners" || key == protocolMapKey:
			isSame = slices.Equal(brokersEntries(key, before, nil), brokersEntries(key, after, controllers))
		}
		if !isSame {
			keys = append(keys, key)
		}
	}
	return keys
}

func isOnlyForControllers(key string, listeners []string) bool {
	prefixes := []string{"node.id", "process.roles", "controller.", "metadata.", "sasl.mechanism.controller.protocol"}
	for _, name := range listeners {
		prefixes = append(prefixes, config.ListenerPrefix(name))
	}
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// brokersEntries splits the value of a setting such as listeners into its NAME:... entries, and
// sorts them. It omits the entries of controller listeners. If the value is empty, it uses the
// setting's default.
func brokersEntries(key, value string, controllers []string) (entries []string) {
	if usual := config.Lookup(config.ScopeBroker, key).Default; value == "" && usual != nil {
		value = *usual
	}
	for entry := range strings.SplitSeq(strings.ToUpper(strings.ReplaceAll(value, " ", "")), ",") {
		if name, _, _ := strings.Cut(entry, ":"); entry != "" && !slices.Contains(controllers, name) {
			entries = append(entries, entry)
		}
	}
	slices.Sort(entries)
	return entries
}
