// Package service is the port of the schema registry on one broker. It puts the API of package rest behind the guard of package access.
//
// The caller calls New, Open, Start and Close, in this order. It may stop after each step, and must call Close after Open.
//
//	service.go   the settings, the port, and its limits
//	browsers.go  keeps web pages out
//	memory.go    bounds what slow clients can hold in memory
package service
