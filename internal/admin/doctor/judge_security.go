package doctor

import (
	"fmt"

	"gregor/internal/config"
)

// openListeners finds listeners where clients are super users without a login.
func openListeners(f *facts) (found findings) {
	var open, unsure []string
	for _, b := range f.Brokers {
		for _, l := range config.OpenListeners(func(key string) string { return b.settings[key] }) {
			name := fmt.Sprintf("%s (%s)", b, l)
			// If the broker hides the listener's ssl.client.auth, it is unknown whether clients
			// need a certificate.
			if l.Protocol == "SSL" && b.settings[l.ClientAuthKey()] == hidden {
				unsure = append(unsure, name)
			} else {
				open = append(open, name)
			}
		}
	}
	const advice = "Give the nodes a certificate or a login, and name those users in super.users instead."
	found.addFor(open, StatusWarning,
		"User:ANONYMOUS is in super.users: everybody who reaches these listeners may do everything, whatever the ACLs say.", advice)
	found.addFor(unsure, StatusNote,
		"User:ANONYMOUS is in super.users: these listeners are open to everybody, unless their own ssl.client.auth is required.", advice)
	return found
}
