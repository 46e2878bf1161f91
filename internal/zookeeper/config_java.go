package zookeeper

import (
	"maps"
	"slices"
	"strings"

	"gregor/internal/auth/sasl"
	"gregor/internal/config"
	"gregor/internal/config/jvm"
)

// propertyPrefix precedes the name of a setting when it is given as a Java system property.
const propertyPrefix = "zookeeper."

// settingOfProperty returns the name of the setting that a Java system property stands for, or ""
// if there is none.
func settingOfProperty(name string) string {
	if name == "jute.maxbuffer" || strings.HasPrefix(name, "znode.container.") {
		return name
	}
	if key, ok := strings.CutPrefix(name, propertyPrefix); ok {
		return key
	}
	return ""
}

// addJavaOptions adds the server settings among the JVM's -D options to r.props, unless the
// configuration file already sets them. It returns the properties that configure Java itself, taken
// from both the options and the file.
func (r *reader) addJavaOptions(options jvm.Options) (java map[string]string) {
	java = map[string]string{}
	for key, value := range r.props {
		if config.IsJava(key) && !strings.HasPrefix(key, propertyPrefix) && value != "" {
			java[key], r.used[key] = value, true
		}
	}
	var own jvm.Options
	for _, o := range options {
		key := settingOfProperty(o.Name)
		_, set := r.props[key]
		switch {
		case o.Kind != jvm.System:
		case key != "" && settingOf(key) != nil:
			if !set {
				r.props[key] = strings.TrimSpace(o.Value)
			}
		case protectionMeant(o.Name) != "":
			own = append(own, o)
		}
	}
	for _, o := range own {
		r.refuseMisnamed("-D"+o.Name, protectionMeant(o.Name), "-D"+propertyPrefix, o.Value)
	}
	config.AddJava(java, options)
	if file := java[sasl.LoginConfigKey]; file != "" {
		r.props[sasl.LoginConfigKey] = file
	}
	return java
}

// checkJava refuses JVM properties that request a security feature which this server lacks.
func (r *reader) checkJava(s *Secure, java map[string]string) {
	uses := config.UsesServer
	if s.Listen || s.Unified {
		uses |= config.UsesTLS
	}
	if s.LoginConfig != "" {
		uses |= config.UsesSASL
	}
	warnings, err := config.CheckJava(java, uses)
	if r.err == nil {
		r.err = err
	}
	for _, w := range warnings {
		r.warn("%s: %s", w.Key, w.Message)
	}
	if len(java) > 0 {
		s.Java = java
	}
}

// protections maps each security setting to the value that turns the protection off.
//
// Apache ZooKeeper silently ignores a misspelled setting. This server refuses to start if the name
// of a security setting:
//   - has the wrong case,
//   - has the prefix "zookeeper." in the configuration file, or
//   - lacks that prefix in a JVM option.
var protections = map[string]string{
	"sessionRequireClientSASLAuth": "false", "enforce.auth.enabled": "false", "requireClientAuthScheme": "",
	"secureClientPort": "", "ssl.clientAuth": "none", "ssl.crl": "false", "ssl.ocsp": "false", "ssl.clientHostnameVerification": "false",
	"audit.enable": "false", "DigestAuthenticationProvider.enabled": "true",
}

// protectionMeant returns the correct spelling of a security setting's name, or "" if there is no
// such setting. It ignores case and the prefix "zookeeper.".
func protectionMeant(name string) string {
	for _, key := range slices.Sorted(maps.Keys(protections)) {
		if strings.EqualFold(name, key) || strings.EqualFold(name, propertyPrefix+key) {
			return key
		}
	}
	return ""
}

// refuseMisnamed records an error for a misspelled security setting. The misspelling is tolerated
// if the value turns the protection off, or if the correct name has the same value.
func (r *reader) refuseMisnamed(name, key, prefix, value string) {
	if value == "" || strings.EqualFold(value, protections[key]) || strings.EqualFold(value, r.props[key]) {
		return
	}
	r.refuse("%s asks for a protection, but has no effect under this name; write %s%s, or remove it", name, prefix, key)
}
