// Package login joins the exchanges of [gregor/internal/auth/sasl] to a cluster: which mechanisms a listener has, where passwords are
// kept, and how a node logs in at another one.
//
//	listener.go  how the clients of a listener log in: its settings
//	modules.go   which login modules apply to a listener
//	scram.go     the SCRAM users in the metadata
//	scram_models.go  which real user is imitated in the answers for an unknown name
//	oauth.go     the settings of OAUTHBEARER
//	shared.go    what all servers of a node share: the keys of identity providers, and the Kerberos logins that they have seen
//	tokens.go    logins with delegation tokens
//	password.go  plain passwords that arrive over HTTP
//	client.go    how this node logs in at other nodes
package login
