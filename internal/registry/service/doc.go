// Package service runs the HTTP server of the schema registry on one broker. It combines the API of
// package rest with the authentication of package access, refuses requests from web pages, and
// bounds the memory that slow clients can hold.
//
// The caller calls New, Open, Start and Close, in this order. It may stop after any step, but must
// call Close if it has called Open.
//
// A registry outside a broker uses only [NewAPI] and [ServePort]; see package standalone.
package service
