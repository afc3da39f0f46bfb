unit_tests += {'kafka/handlers/sequences': {'deps': [ctl_gateway_dep]}}
unit_tests += {'kafka/handlers/time_search': {'deps': [ctl_gateway_dep]}}
