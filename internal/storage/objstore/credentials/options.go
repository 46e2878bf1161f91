package credentials

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// Source is a place that has keys.
type Source int

// The sources. Default takes the first of the following six that is set up.
const (
	Default Source = iota
	SystemProperties
	Environment
	WebIdentity
	Profile
	Container
	Instance
	// Anonymous signs nothing. No other source ever falls back to it.
	Anonymous
)

// Options say where the keys are. At most one of AccessKey, File and Source may be set.
type Options struct {
	AccessKey, SecretKey, SessionToken string
	// File is a properties file with aws.access.key.id, aws.secret.access.key and perhaps aws.session.token, as Aiven's plugin reads
	// it. It is read again every few seconds.
	File   string
	Source Source
	// Property reads Java's system properties, such as aws.accessKeyId. It may be nil.
	Property func(key string) (value string, ok bool)
}

// Surroundings are what the sources may use.
type Surroundings struct {
	// Getenv reads the environment. If it is nil, nothing of the machine is used: no variable, no profile and no role.
	Getenv func(name string) string
	Region string            // of the token service, unless the environment has one; it may be empty
	Remote http.RoundTripper // the way to the token service
	Local  http.RoundTripper // the way to the services of the container and the instance, which is never through a proxy
}

// SourceOfClass returns the source that stands for a provider class of Amazon's SDK for Java.
func SourceOfClass(class string) (Source, error) {
	name, ofSDK := strings.CutPrefix(class, "software.amazon.awssdk.auth.credentials.")
	source, known := map[string]Source{
		"DefaultCredentialsProvider":              Default,
		"SystemPropertyCredentialsProvider":       SystemProperties,
		"EnvironmentVariableCredentialsProvider":  Environment,
		"WebIdentityTokenFileCredentialsProvider": WebIdentity,
		"ProfileCredentialsProvider":              Profile,
		"ContainerCredentialsProvider":            Container,
		"InstanceProfileCredentialsProvider":      Instance,
		"AnonymousCredentialsProvider":            Anonymous,
	}[name]
	switch {
	case class == "" || ofSDK && known:
		return source, nil
	case class == "software.amazon.awssdk.services.sts.auth.StsWebIdentityTokenFileCredentialsProvider":
		return WebIdentity, nil
	}
	return Default, fmt.Errorf("gregor cannot run the Java class %s; without a class, it takes the keys from the settings, the environment, "+
		"a web identity, a profile, or the role of the container or the instance", class)
}

func (o Options) check() error {
	static := o.AccessKey != ""
	switch {
	case static != (o.SecretKey != ""):
		return errors.New("the access key and the secret key must be set together")
	case !static && o.SessionToken != "":
		return errors.New("a session token needs its access key and its secret key")
	case static && o.File != "":
		return errors.New("both an access key and a file with credentials are set; remove one of them")
	case o.Source != Default && (static || o.File != ""):
		return errors.New("a provider class cannot be set together with an access key or a file with credentials; remove one of them")
	}
	return nil
}
