"""What Pullback knows about rollout controllers: one interface, and one pure module for each controller."""
