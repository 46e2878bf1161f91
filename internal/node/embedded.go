package node

import (
	"context"
	"crypto/rand"
	"fmt"

	"gregor/internal/auth/sasl"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file contains the methods that only a program with an embedded cluster needs.

// Image returns the metadata as this node knows it.
func (n *Node) Image() *metadata.Image { return n.plane.Controller().Image() }

// IsActiveController reports whether this node considers itself the active controller.
func (n *Node) IsActiveController() bool { return n.plane.Controller().Active() }

// SetPasswords stores the credentials of users for both SCRAM mechanisms.
func (n *Node) SetPasswords(ctx context.Context, passwords map[string]string) error {
	// Send one request for each mechanism, because a request may name a user only once.
	for mechanism, name := range map[int8]string{1: sasl.ScramSHA256, 2: sasl.ScramSHA512} {
		req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
		for user, password := range passwords {
			salt := []byte(rand.Text())
			salted, err := sasl.SaltPassword(name, password, salt, sasl.MinIterations)
			if err != nil {
				return fmt.Errorf("password of user %q: %w", user, err)
			}
			req.Upsertions = append(req.Upsertions, kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
				Name: user, Mechanism: mechanism, Iterations: sasl.MinIterations, Salt: salt, SaltedPassword: salted,
			})
		}
		answered := make(chan kmsg.Response, 1)
		n.sendToController(ctx, req, func(resp kmsg.Response) { answered <- resp })
		resp, ok := (<-answered).(*kmsg.AlterUserSCRAMCredentialsResponse)
		if !ok || len(resp.Results) != len(passwords) {
			return fmt.Errorf("the active controller did not store the passwords of %d users", len(passwords))
		}
		for _, r := range resp.Results {
			if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
				return fmt.Errorf("password of user %q: %w", r.User, err)
			}
		}
	}
	return nil
}
