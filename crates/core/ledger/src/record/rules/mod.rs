//! Recording the bookings of budgets and the marks of order rules.

mod bookings;
mod evidence;
mod undone;
