// Package setup creates the store and the layout options from a broker's settings. The location
// comes from remote.log.storage.url, or from the settings of Aiven's plugin. Brokers and tools both
// use this package, so they agree on where the objects are. It sends no request to the store.
//
// An [Identity] describes a store without its secrets, so that the stores of two brokers can be
// compared.
package setup
