// Package login joins the exchanges of [gregor/internal/auth/sasl] to a cluster: which mechanisms a listener has, where passwords are
// kept, and how a node logs in at another one.
//
//	listener.go  how the clients of a listener log in: its settings
//	modules.go   which login modules apply to a listener
//	scram.go     the SCRAM users in the metadata
//	scram_models.go  which user the answers about an unknown name look like
//	oauth.go     the settings of OAUTHBEARER
//	shared.go    what all servers of a node share: the keys of identity providers, and the Kerberos logins that they have seen
//	tokens.go    logins with delegation tokens
//	password.go  passwords that arrive as they are, over HTTP
//	client.go    how this node logs in at other nodes
package login
