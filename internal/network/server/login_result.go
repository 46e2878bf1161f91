package server

// CertificateMechanism is the mechanism of a [LoginResult] for a TLS handshake, as Kafka names it.
const CertificateMechanism = "SSL"

// LoginResult is the outcome of a SASL login or a TLS handshake. A handshake has a result only if
// it failed, or if a client certificate provided the principal.
type LoginResult struct {
	Mechanism string
	// Claimed is the identity that the client claimed: a user name, a token id or a certificate
	// subject. It may be empty.
	Claimed  string
	ClientID string // client id of the latest request; "" for a TLS handshake
	Again    bool   // the connection had logged in before (KIP-368)
	// Err is nil if the login succeeded. [Conn.Principal] then returns the authenticated user.
	Err error
}

// TokenID returns the id of the delegation token with which the client has logged in, or "".
func (c *Conn) TokenID() string {
	if id := c.tokenID.Load(); id != nil {
		return *id
	}
	return ""
}

func (c *Conn) loginSucceeded(result LoginResult, withToken bool) {
	var id *string
	if withToken {
		id = new(result.Claimed)
	}
	c.tokenID.Store(id)
	c.watchCredential(Credential{Listener: c.listener, Mechanism: result.Mechanism, Name: result.Claimed, IsToken: withToken})
	c.reportLogin(result)
}

// loginFailed logs a failed SASL login, once a minute for each address, user and mechanism.
func (c *Conn) loginFailed(result LoginResult) {
	user, mechanism := clip(result.Claimed), clip(result.Mechanism)
	c.warn("failed logins", mechanism+" "+user, "login failed", "user", user, "mechanism", mechanism, "error", result.Err.Error())
	c.noteFailedLogin(user, mechanism, result.Err)
	c.reportLogin(result)
}

func (c *Conn) reportLogin(result LoginResult) {
	if c.server.onLogin != nil {
		result.ClientID = c.clientID
		c.server.onLogin(c, result)
	}
}

// clip truncates a client-supplied string for the log.
func clip(text string) string {
	const most = 100
	if len(text) > most {
		return text[:most] + "..."
	}
	return text
}
