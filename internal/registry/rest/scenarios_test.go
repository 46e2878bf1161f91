package rest_test

import (
	"net/http/httptest"
	"testing"

	"gregor/internal/registry/registrytest"
)

func TestScenarios(t *testing.T) {
	server := httptest.NewServer(registrytest.NewHandler())
	defer server.Close()
	registrytest.Run(t, server.URL)
}
