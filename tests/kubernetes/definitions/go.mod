// Nothing is built of them: they hold the definitions of the objects that the project makes for others.
module dynamo/tests/kubernetes/definitions

go 1.27.0

require (
	github.com/cert-manager/cert-manager v1.21.2
	github.com/operator-framework/api v0.36.0
	github.com/prometheus-operator/prometheus-operator v0.68.0
)
