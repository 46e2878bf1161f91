package container

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/internal/cli/container/images"
	"gregor/internal/cli/tool"
)

// RoleVariable names the role of a container whose other variables do not tell it.
const RoleVariable = "GREGOR_ROLE"

// Role returns the server that the container was written for. roleOfName returns the role that the
// container's name suggests, or "". It may ask Docker's DNS, so it is called only if needed.
func (c *Container) Role(roleOfName func() images.Role) (images.Role, error) {
	if given := images.Role(strings.ToLower(c.env[RoleVariable])); given != "" {
		if len(images.Of(given)) == 0 {
			return "", fmt.Errorf("%s is %q, but must be broker, zookeeper or registry", RoleVariable, given)
		}
		return given, nil
	}
	if c.env["HOSTNAME"] == "zookeeper" && !c.hasVariable("PROCESS_ROLES", "ZOOKEEPER_CONNECT") && !c.hasBrokerFile() {
		return images.ZooKeeper, nil // Any variables of a broker were only copied from its service.
	}
	if c.hasBrokerVariables() || c.hasBrokerFile() {
		return brokerUnlessNamed(c.signs(c.signOf), roleOfName), nil
	}
	for _, other := range images.Others {
		if sign := c.signOf(other); sign != "" {
			return "", fmt.Errorf("%s is a variable of %s, which this image does not contain: keep the old image for this service, "+
				"or set %s=broker if it is a broker", sign, other.Name, RoleVariable)
		}
	}
	// Services may share a directory of files, so mounts count only if the variables say nothing.
	signs := c.signs(c.signOf)
	if len(signs) == 0 {
		signs = c.signs(c.mountOf)
		isBroker := len(c.mountedFiles(images.Of(images.Broker)...)) > 0 ||
			slices.ContainsFunc([]string{images.Volume, images.DefaultDir, images.SingleNodeDir}, c.isFormatted)
		if isBroker {
			return brokerUnlessNamed(signs, roleOfName), nil
		}
	}
	if len(signs) == 1 {
		return slices.Collect(maps.Keys(signs))[0], nil
	}
	named := roleOfName()
	if len(signs) > 1 && signs[named] == "" {
		return "", fmt.Errorf("%s belongs to ZooKeeper, and %s to the schema registry: set %s to zookeeper or registry",
			signs[images.ZooKeeper], signs[images.Registry], RoleVariable)
	}
	return cmp.Or(named, images.Broker), nil
}

// brokerUnlessNamed is for a container that looks like a broker. Services that share an env_file or
// a directory have the signs of all roles, and differ only in their names.
func brokerUnlessNamed(signs map[images.Role]string, roleOfName func() images.Role) images.Role {
	if len(signs) > 0 {
		if named := roleOfName(); signs[named] != "" {
			return named
		}
	}
	return images.Broker
}

// signs returns what find has found for the images of ZooKeeper and of the registry.
func (c *Container) signs(find func(*images.Image) string) map[images.Role]string {
	signs := map[images.Role]string{}
	for _, image := range slices.Concat(images.Of(images.ZooKeeper), images.Of(images.Registry)) {
		if sign := find(image); sign != "" {
			signs[image.Role] = sign
		}
	}
	return signs
}

// hasBrokerVariables looks only for settings that a broker can hardly do without. Other variables,
// such as KAFKA_OPTS or KAFKA_ADVERTISED_HOST_NAME, are common in services of ZooKeeper too.
func (c *Container) hasBrokerVariables() bool {
	return c.hasVariable("ZOOKEEPER_CONNECT", "PROCESS_ROLES", "LISTENERS", "ADVERTISED_LISTENERS", "SCHEMA_REGISTRY_LISTENER")
}

// hasVariable reports whether one of the names is set, with the prefix of any image of Kafka.
func (c *Container) hasVariable(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return c.env["KAFKA_"+name]+c.env[bitnamiPrefix+name] != "" })
}

// hasBrokerFile looks only in the directories that no other role uses.
func (c *Container) hasBrokerFile() bool {
	return tool.MayExist(c.path(images.MountedDir+"/server.properties")) || c.findBitnami("server.properties") != ""
}

// mountOf returns a mounted file or volume which shows that the container was written for an image,
// or "". A volume at /data or /bitnami shows nothing, because brokers have them too.
func (c *Container) mountOf(image *images.Image) string {
	if files := c.mountedFiles(image); len(files) > 0 {
		return files[0]
	}
	for _, dirs := range image.Data {
		if point := c.mounts.of(dirs.Path).point; strings.Contains(point, string(image.Role)) {
			return point
		}
		if c.mounts.has(dirs.Log) {
			return dirs.Log
		}
	}
	return ""
}
