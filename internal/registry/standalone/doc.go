// Package standalone has what the schema registry needs to run as a process of its own, in place of
// Confluent's: the settings under Confluent's names, the HTTP ports, CORS, and logins from a
// password file. The API and the store are the same as in a broker.
//
// The caller calls [ReadSettings] and [NewServer], which find all mistakes in the settings. It then
// connects a store to the brokers, and calls [Server.Serve] and at last [Server.Close].
//
// A setting with which Confluent's registry would keep somebody out is honoured or refused.
package standalone
