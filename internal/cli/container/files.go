package container

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"gregor/internal/cli/container/images"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
)

// mountedFiles returns the files of settings that the user has put where these images have them.
func (c *Container) mountedFiles(all ...*images.Image) (found []string) {
	for _, image := range all {
		for _, file := range image.Files {
			isWritten := file == images.ConfluentFile && c.isConfigured()
			isSame := func(other string) bool { return tool.SameFile(c.path(other), c.path(file)) }
			if tool.MayExist(c.path(file)) && !isWritten && !c.isSample(file) && !slices.ContainsFunc(found, isSame) {
				found = append(found, file)
			}
		}
	}
	return found
}

// isSample reports whether a file is a link to one of the image's samples. A file that is mounted
// at such a link covers the link's target.
func (c *Container) isSample(file string) bool {
	target, _ := os.Readlink(c.path(file))
	return isBelow(target, samplesDir) && !c.mounts.has(target)
}

// addMountedFile adds the settings of the first mounted file. Variables override them later.
func (s *Settings) addMountedFile(role images.Role) error {
	files := s.mountedFiles(images.Of(role)...)
	if len(files) == 0 {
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
				return fmt.Errorf("%s sets %s, but only %s is read; put all settings into one file", file, key, s.file)
			}
		}
		s.warn(file, "this file is ignored, because "+s.file+" is mounted too")
	}
	return nil
}

func asksForProtection(key, value string) bool {
	return config.IsAboutSecurity(key) || strings.HasPrefix(key, "secure") ||
		key == "listeners" && (config.IsAboutSecurity(value) || strings.Contains(value, "https:"))
}
