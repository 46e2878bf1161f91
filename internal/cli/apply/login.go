package apply

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"gregor/internal/auth/clientconfig"
	"gregor/internal/cli/client"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const loginTimeout = 10 * time.Second

// PasswordCheck is the type of [spec.Options.HasPassword].
type PasswordCheck = func(ctx context.Context, user, mechanism, password string) (has, isKnown bool)

// callerOf returns the user that a client with these settings logs in as, or "".
func callerOf(props map[string]string) string {
	credentials, _ := clientconfig.Credentials(props)
	return credentials.User
}

// TryLogin compares a password by logging in with it, because no request reveals a credential. That
// works if the listener of the connection offers the mechanism. SCRAM does not send the password.
func TryLogin(bootstrap string, props map[string]string) PasswordCheck {
	if _, usesSASL, _ := clientconfig.Protocol(props); !usesSASL {
		return nil
	}
	isUseless := map[string]bool{}
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`).Replace
	return func(ctx context.Context, user, mechanism, password string) (has, isKnown bool) {
		if isUseless[mechanism] {
			return false, false
		}
		login := map[string]string{}
		for key, value := range props {
			if !strings.HasPrefix(key, "sasl.") {
				login[key] = value
			}
		}
		login["sasl.mechanism"] = mechanism
		login["sasl.jaas.config"] = fmt.Sprintf(
			`org.apache.kafka.common.security.scram.ScramLoginModule required username="%s" password="%s";`,
			escape(user), escape(password))
		probe, err := client.NewProbe(bootstrap, login, kgo.RequestRetries(0))
		if err != nil {
			return false, false
		}
		defer client.Close(probe)
		ctx, cancel := context.WithTimeout(ctx, loginTimeout)
		defer cancel()
		defer client.EndWith(ctx, probe)()
		for _, seed := range probe.SeedBrokers() {
			_, err := request.Metadata(ctx, seed)
			if err == nil || errors.Is(err, kerr.SaslAuthenticationFailed) {
				return err == nil, true
			}
		}
		isUseless[mechanism] = true
		return false, false
	}
}
