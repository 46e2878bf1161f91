package login

import (
	"errors"
	"fmt"

	"gregor/internal/auth/oauth"
	"gregor/internal/auth/sasl"
)

// oauthOptions are the options of the first login module for OAUTHBEARER. There may be none: the settings are enough.
func oauthOptions(modules []sasl.LoginModule, err error) (map[string]string, error) {
	if err != nil && !errors.Is(err, errNoModules) {
		return nil, err
	}
	for _, m := range modules {
		if m.Class == sasl.OAuthModule {
			return m.Options, nil
		}
	}
	return map[string]string{}, nil
}

// refuseHandlers refuses Java classes that would check the passwords of PLAIN and SCRAM. Those for OAUTHBEARER may be set for all mechanisms.
func (s settings) refuseHandlers() error {
	for _, key := range []string{oauth.ServerHandler, oauth.LoginHandler} {
		if name, class := s.text(key); class != "" && !oauth.IsKnown(key, class) {
			return fmt.Errorf("%s=%s is not supported, because this program cannot load Java classes; remove it to check and send the passwords of the login configuration and of kafka-configs", name, class)
		}
	}
	return nil
}
