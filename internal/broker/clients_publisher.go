package broker

import (
	"gregor/internal/metadata"
)

// ClientsPublisher applies changes of the quotas and credentials in the metadata to a broker or
// controller listener.
type ClientsPublisher struct {
	Server interface { // a [Broker] or a [ControllerListener]
		SetQuotas(before, image *metadata.Image)
		SetCredentials(image *metadata.Image)
	}
}

// Publish implements metadata.Publisher.
func (p ClientsPublisher) Publish(delta *metadata.Delta, image *metadata.Image) {
	if delta.QuotasChanged() {
		p.Server.SetQuotas(delta.Base(), image)
	}
	if delta.ClientsChanged() || delta.TokensChanged() {
		p.Server.SetCredentials(image)
	}
}
