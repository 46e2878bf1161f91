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

// callerOf returns the user that a client with these settings logs in as. It returns "" if
// only the brokers know that, as for a certificate, a ticket or a token.
func callerOf(props map[string]string) string {
	usesTLS, usesSASL, _ := clientconfig.Protocol(props)
	if !usesTLS && !usesSASL {
		return "ANONYMOUS"
	}
	credentials, _ := clientconfig.Credentials(props)
	if !usesSASL || credentials.Token {
		return ""
	}
	return credentials.User
}

// TryLogin compares a password by logging in with it, because no request reveals a credential. That
// works if the listener of the connection offers the mechanism. SCRAM does not send the password.
func TryLogin(bootstrap string, props map[string]string) PasswordCheck {
	if _, usesSASL, _ := clientconfig.Protocol(props); !usesSASL {
		return nil
	}
	// useless counts, by mechanism, the leading addresses that have given no verdict.
	useless := map[string]int{}
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`).Replace
	return func(ctx context.Context, user, mechanism, password string) (has, isKnown bool) {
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
		for {
			err := logIn(ctx, bootstrap, useless[mechanism], login)
			if err == nil || errors.Is(err, kerr.SaslAuthenticationFailed) {
				return err == nil, true
			}
			if errors.Is(err, errNoAddress) || ctx.Err() != nil {
				return false, false
			}
			useless[mechanism]++
		}
	}
}

var errNoAddress = errors.New("no address is left to log in at")

// logIn logs in at the bootstrap address with an index. Each attempt has a client of its own,
// because a timeout ends the client.
func logIn(ctx context.Context, bootstrap string, index int, props map[string]string) error {
	probe, err := client.NewProbe(bootstrap, props, kgo.RequestRetries(0))
	if err != nil {
		return errors.Join(errNoAddress, err)
	}
	defer client.Close(probe)
	seeds := probe.SeedBrokers()
	if index >= len(seeds) {
		return errNoAddress
	}
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	defer client.EndWith(ctx, probe)()
	_, err = request.Metadata(ctx, seeds[index])
	return err
}
