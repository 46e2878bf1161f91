package zookeeper

import (
	"maps"
	"slices"
	"strings"

	"gregor/internal/auth/sasl"
	"gregor/internal/config"
	"gregor/internal/config/jvm"
)

// propertyPrefix makes the system property of a setting.
const propertyPrefix = "zookeeper."

// settingOfProperty returns the setting that a system property stands for, or "". A few have no prefix.
func settingOfProperty(name string) string {
	if name == "jute.maxbuffer" || strings.HasPrefix(name, "znode.container.") {
		return name
	}
	if key, ok := strings.CutPrefix(name, propertyPrefix); ok {
		return key
	}
	return ""
}

// addJavaOptions adds the system properties that set something in this server to the settings of the file, which come first. It
// returns the properties of Java itself, from the options and from the file.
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

// checkJava refuses properties of Java that ask for a protection which this server does not give.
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

// protections are the settings that keep somebody out, with the value that does not. Apache ZooKeeper silently ignores them if their
// name has the wrong case, or has the prefix of system properties in the file, or lacks it in an option.
var protections = map[string]string{
	"sessionRequireClientSASLAuth": "false", "enforce.auth.enabled": "false", "requireClientAuthScheme": "",
	"secureClientPort": "", "ssl.clientAuth": "none", "ssl.crl": "false", "ssl.ocsp": "false", "ssl.clientHostnameVerification": "false",
	"audit.enable": "false", "DigestAuthenticationProvider.enabled": "true",
}

// protectionMeant returns the one of protections that an unknown name stands for, or "".
func protectionMeant(name string) string {
	for _, key := range slices.Sorted(maps.Keys(protections)) {
		if strings.EqualFold(name, key) || strings.EqualFold(name, propertyPrefix+key) {
			return key
		}
	}
	return ""
}

// refuseMisnamed refuses a protection under a wrong name, unless it is off or also has its right name.
func (r *reader) refuseMisnamed(name, key, prefix, value string) {
	if value == "" || strings.EqualFold(value, protections[key]) || strings.EqualFold(value, r.props[key]) {
		return
	}
	r.refuse("%s asks for a protection, but has no effect under this name; write %s%s, or remove it", name, prefix, key)
}
