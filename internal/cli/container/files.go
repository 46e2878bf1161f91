package container

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"gregor/internal/cli/container/images"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
)

// mountedFiles returns the files of settings that the user has put where these images have them,
// with the default files last.
func (c *Container) mountedFiles(all ...*images.Image) (found []string) {
	var places []string
	for _, image := range all {
		if dir := c.env["ZOO_CONF_DIR"]; dir != "" && image == images.ApacheZooKeeper {
			places = append(places, dir+"/zoo.cfg")
		}
		places = append(places, image.Files...)
	}
	for _, image := range all {
		places = append(places, image.DefaultFiles...)
	}
	for _, file := range places {
		isWritten := file == images.ConfluentFile && c.isConfigured()
		isSame := func(other string) bool { return tool.SameFile(c.path(other), c.path(file)) }
		if tool.MayExist(c.path(file)) && !isWritten && !c.isSample(file) && !slices.ContainsFunc(found, isSame) {
			found = append(found, file)
		}
	}
	return found
}

// isSample reports whether a file is a link to an unchanged sample of the image. A mount or a write
// follows the link. Both show in the time of the target, because all files of the image have one.
func (c *Container) isSample(file string) bool {
	target, _ := os.Readlink(c.path(file))
	sample, err := os.Stat(c.path(target))
	if err != nil || !isBelow(target, samplesDir) {
		return false
	}
	untouched, err := os.Stat(c.path(images.UntouchedFile))
	return err == nil && sample.ModTime().Equal(untouched.ModTime())
}

// addMountedFile adds the settings of the first mounted file. Variables override them later.
func (s *Settings) addMountedFile(role images.Role) error {
	for _, name := range []string{"kafka", "zookeeper", "schema-registry"} {
		if template := "/etc/confluent/docker/" + name + ".properties.template"; tool.MayExist(s.path(template)) {
			return fmt.Errorf("the template %s is not supported; remove it, and give its settings as variables", template)
		}
	}
	files := s.mountedFiles(images.Of(role)...)
	// A file that has never had an effect may be stale. Its retention would delete records.
	isDefault := func(image *images.Image) bool { return slices.Contains(image.DefaultFiles, files[0]) }
	if len(files) == 0 || s.hasBrokerVariables() && slices.ContainsFunc(images.All, isDefault) {
		return nil
	}
	s.file = files[0]
	props, err := config.ReadProperties(s.path(s.file))
	if _, isSet := props["log.dirs"]; isSet && s.env["KAFKA_LOG_DIR"] != "" && !isBelow(s.file, images.MountedDir) {
		delete(props, "log.dirs") // It would win over the variable, whose directory may have data.
	}
	maps.Copy(s.Properties, props)
	return err
}

// checkOtherFiles looks at the mounted files that were not read. They are not merged, because each
// describes a whole server. But a protection that one of them asks for must be in force.
func (s *Settings) checkOtherFiles(role images.Role) error {
	source := cmp.Or(s.file, "the variables")
	for _, file := range s.mountedFiles(images.Of(role)...) {
		if file == s.file {
			continue
		}
		props, err := config.ReadProperties(s.path(file))
		if err != nil {
			return err
		}
		for _, key := range sortedNames(props) {
			if asksForProtection(key, props[key]) && strings.TrimSpace(props[key]) != strings.TrimSpace(s.Properties[key]) {
				return fmt.Errorf("%s sets %s, but the settings come from %s; set it there, or remove the file", file, key, source)
			}
		}
		s.warn(file, "this file is ignored, because the settings come from "+source)
	}
	return nil
}

func asksForProtection(key, value string) bool {
	return config.IsAboutSecurity(key) || strings.HasPrefix(key, "secure") ||
		key == "listeners" && (config.IsAboutSecurity(value) || strings.Contains(value, "https:"))
}
