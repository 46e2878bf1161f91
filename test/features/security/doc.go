// Package security starts real processes with the settings of secured clusters, and checks who gets
// in. A set-up that asks for protection must either have it, or be refused with the cause.
package security
