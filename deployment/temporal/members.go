package main

import (
	"context"
	"crypto/x509"
	"fmt"
	"strings"

	"go.temporal.io/server/common/api"
	"go.temporal.io/server/common/authorization"
)

// Lets in operators and workers. Who somebody is stands in the certificate: backstay://GROUP/ROLE/NAME (PeerUri in Java). That a
// trusted authority issued it was checked when the connection was made.
type members struct{}

type group string

// The name of a group's authority, before the id of the group (CertificateTemplate in Java).
const authorityOf = "Backstay CA of "

func (members) GetClaims(info *authorization.AuthInfo) (*authorization.Claims, error) {
	claims := &authorization.Claims{}
	certificate := authorization.PeerCert(info.TLSConnection)
	if certificate == nil || role(certificate) == "" {
		return claims, nil
	}
	// A cluster trusts the authorities of several groups, and each of them can write any group into a certificate.
	chain := info.TLSConnection.State.VerifiedChains[0]
	if chain[len(chain)-1].Subject.CommonName != authorityOf+certificate.URIs[0].Host {
		return claims, nil
	}
	claims.Subject = certificate.URIs[0].String()
	claims.Extensions = group(certificate.URIs[0].Host)
	switch role(certificate) {
	case "operator", "worker":
		claims.System = authorization.RoleAdmin
	}
	return claims, nil
}

// Nothing if this is no certificate of a group.
func role(certificate *x509.Certificate) string {
	if len(certificate.URIs) != 1 || certificate.URIs[0].Scheme != "backstay" {
		return ""
	}
	role, _, _ := strings.Cut(strings.TrimPrefix(certificate.URIs[0].Path, "/"), "/")
	return role
}

func (members) Authorize(_ context.Context, caller *authorization.Claims, _ *authorization.CallTarget) (authorization.Result, error) {
	if caller != nil && caller.System == authorization.RoleAdmin {
		return authorization.Result{Decision: authorization.DecisionAllow}, nil
	}
	return authorization.Result{Decision: authorization.DecisionDeny, Reason: "only operators and workers of the group may call Temporal"}, nil
}

// For a cluster that several groups use. Each of them has the namespaces whose names end in its id, such as backstay-g12ab34cd.
type tenants struct{ members }

func (all tenants) Authorize(context context.Context, caller *authorization.Claims, target *authorization.CallTarget) (authorization.Result, error) {
	member, err := all.members.Authorize(context, caller, target)
	if err != nil || member.Decision != authorization.DecisionAllow {
		return member, err
	}
	its, isMember := caller.Extensions.(group)
	if !isMember {
		return member, nil // a service of the cluster itself, which calls the internal frontend
	}
	forAll := target.Namespace == "" && api.GetMethodMetadata(target.APIName).Access == api.AccessReadOnly
	if forAll || string(its) != "" && (target.Namespace == string(its) || strings.HasSuffix(target.Namespace, "-"+string(its))) {
		return member, nil
	}
	return authorization.Result{Decision: authorization.DecisionDeny,
		Reason: fmt.Sprintf("the namespaces of group %s end in -%s", its, its)}, nil
}
